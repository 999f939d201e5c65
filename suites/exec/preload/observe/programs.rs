//! Asks how a program is to be started. One that would not load this library goes through a helper.

use core::ffi::{c_char, c_int, c_void};
use core::ptr::null;

use crate::original::{Strings, text};
use crate::question::{Question, fields, library};

/// The most arguments of a program that starts through a helper. A thread may have a small stack.
const ARGUMENTS_MAX: usize = 2048;
/// The most words of a helper.
const HELPER_WORDS_MAX: usize = 16;

unsafe extern "C" {
    static environ: Strings;
    fn getenv(name: *const c_char) -> *const c_char;
    fn setenv(name: *const c_char, value: *const c_char, overwrites: c_int) -> c_int;
}

/// Whether a function looks for its program in the folders of `PATH`.
#[derive(Clone, Copy, PartialEq)]
enum Search {
    No,
    InPath,
}

/// # Safety
/// The list is null, or ends with a null pointer.
unsafe fn entries(list: Strings) -> impl Iterator<Item = *const c_char> {
    // SAFETY: the caller's promise.
    let entry = move |at| (!list.is_null()).then(|| unsafe { list.add(at).read() });
    (0..).map_while(entry).take_while(|entry| !entry.is_null())
}

/// Calls `start` with the helper's path, and with its `words` in the place of the first argument.
#[inline(never)]
unsafe fn with_helper(
    words: &[u8],
    arguments: Strings,
    start: impl FnOnce(*const c_char, Strings) -> c_int,
) -> Option<c_int> {
    let mut list = [null(); HELPER_WORDS_MAX + ARGUMENTS_MAX];
    // SAFETY: the caller passes a list of arguments.
    let mut all = fields(words).map(|word| word.as_ptr().cast()).chain(unsafe { entries(arguments) }.skip(1));
    list[..HELPER_WORDS_MAX + ARGUMENTS_MAX - 1].iter_mut().zip(&mut all).for_each(|(to, word)| *to = word);
    all.next().is_none().then(|| start(list[0], list.as_ptr()))
}

/// Replaces this program by its wrapper. It returns only if that fails.
pub(crate) unsafe fn become_wrapper(words: &[u8], arguments: Strings, variables: Strings) {
    // SAFETY: the caller passes the lists of execve(2).
    unsafe { with_helper(words, arguments, |path, arguments| original_execve(path, arguments, variables)) };
}

unsafe fn original_execve(path: *const c_char, arguments: Strings, variables: Strings) -> c_int {
    // SAFETY: the caller's promise.
    unsafe {
        original!(c"execve"(path => *const c_char, arguments => Strings, variables => Strings) -> c_int)
    }
}

/// Calls `start` with the helper that the observer names, or else with the program itself. `start` returns 0 for a success.
unsafe fn start_observed(
    (path, search): (*const c_char, Search),
    arguments: Strings,
    variables: Strings,
    start: impl Fn(*const c_char, Strings) -> c_int,
) -> c_int {
    // SAFETY: the caller passes the strings and lists of execve(2).
    unsafe {
        let preloaded = entries(variables).find_map(|variable| text(variable).strip_prefix("LD_PRELOAD="));
        let has_library = preloaded.is_some_and(|list| list.split([':', ' ']).any(|it| it == library()));

        let mut question = Question::new("exec");
        question.add_c_string(path).add(has_library).add(search == Search::InPath);
        question.add_c_string(getenv(c"PATH".as_ptr()));
        entries(arguments).for_each(|argument| _ = question.add_c_string(argument));
        if let words @ [_, ..] = question.ask()
            && with_helper(words, arguments, &start) == Some(0)
        {
            return 0;
        }
    }
    start(path, arguments)
}

#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn execve(path: *const c_char, arguments: Strings, variables: Strings) -> c_int {
    // SAFETY: the caller's promise.
    unsafe {
        start_observed((path, Search::No), arguments, variables, |path, arguments| {
            original_execve(path, arguments, variables)
        })
    }
}

#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn execv(path: *const c_char, arguments: Strings) -> c_int {
    // SAFETY: the caller's promise.
    unsafe { execve(path, arguments, environ) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn execvpe(name: *const c_char, arguments: Strings, variables: Strings) -> c_int {
    // SAFETY: the caller's promise.
    unsafe {
        start_observed(
            (name, Search::InPath),
            arguments,
            variables,
            |name, arguments| original!(c"execvpe"(name => *const c_char, arguments => Strings, variables => Strings) -> c_int),
        )
    }
}

#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn execvp(name: *const c_char, arguments: Strings) -> c_int {
    // SAFETY: the caller's promise.
    unsafe { execvpe(name, arguments, environ) }
}

macro_rules! spawning {
    ($($symbol:literal $name:ident $search:expr;)*) => {$(
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name(
            child: *mut c_int,
            path: *const c_char,
            actions: *const c_void,
            settings: *const c_void,
            arguments: Strings,
            variables: Strings,
        ) -> c_int {
            // SAFETY: the caller's promise.
            unsafe {
                start_observed((path, $search), arguments, variables, |path, arguments| {
                    original!($symbol(
                        child => *mut c_int, path => *const c_char, actions => *const c_void,
                        settings => *const c_void, arguments => Strings, variables => Strings
                    ) -> c_int)
                })
            }
        }
    )*};
}

spawning! {
    c"posix_spawn" posix_spawn Search::No;
    c"posix_spawnp" posix_spawnp Search::InPath;
}

/// The C library starts the shell of `system` and `popen` past the functions above, with this program's variables.
unsafe fn restore_library() {
    if !library().is_empty() {
        // SAFETY: the name is a C string, and `library` is the whole of one.
        unsafe { setenv(c"LD_PRELOAD".as_ptr(), library().as_ptr().cast(), 0) };
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn system(line: *const c_char) -> c_int {
    // SAFETY: the caller's promise.
    unsafe {
        restore_library();
        original!(c"system"(line => *const c_char) -> c_int)
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn popen(line: *const c_char, mode: *const c_char) -> *mut c_void {
    // SAFETY: the caller's promise.
    unsafe {
        restore_library();
        original!(c"popen"(line => *const c_char, mode => *const c_char) -> *mut c_void)
    }
}
