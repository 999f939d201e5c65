/* host PLUGIN: runs a plug-in. Unlike that, it is linked to neither libpthread, librt nor libutil. */
#include <assert.h>
#include <dlfcn.h>
#include <stddef.h>

int main(int count, char **words) {
    assert(dlerror() == NULL);
    void *plugin = dlopen(words[1], RTLD_NOW | RTLD_LOCAL);
    assert(plugin);
    ((void (*)(void))dlsym(plugin, "play"))();
    return 0;
}
