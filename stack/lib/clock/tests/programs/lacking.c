/* If this is preloaded, the C library seems to lack the functions that are looked up with a version. */
void *dlvsym(void *handle, const char *name, const char *version) { return 0; }
