//! A small binding without crates, for commands that reply with a text.

use std::ffi::{c_void, CString};
use std::os::raw::{c_char, c_int};
use std::{env, error::Error, ptr, slice};

type Handle = *mut c_void;
type Outcome<T> = Result<T, Box<dyn Error>>;

#[repr(C)]
struct Setting(*const c_char, *const c_char);
#[repr(C)]
struct Bytes(*const u8, usize);
#[repr(C)]
struct Command(*const Bytes, usize);

#[link(name = "kvorum")]
extern "C" {
    fn kvorum_open(options: *const Setting, count: usize, node: *mut Handle) -> Handle;
    fn kvorum_node_free(node: Handle);
    fn kvorum_execute(node: Handle, command: Command, access: *const c_void) -> Handle;
    fn kvorum_wait(result: Handle, timeout_ms: i64) -> c_int;
    fn kvorum_result_reply(result: Handle) -> *const c_void;
    fn kvorum_result_free(result: Handle);
    fn kvorum_reply_text(reply: *const c_void) -> Bytes;
}

/// Frees `result`, so the caller must not use it again.
unsafe fn wait(result: Handle) -> Outcome<String> {
    let code = kvorum_wait(result, -1);
    let Bytes(data, size) = kvorum_reply_text(kvorum_result_reply(result));
    let text = String::from_utf8_lossy(slice::from_raw_parts(data, size)).into_owned();
    kvorum_result_free(result);
    match code {
        0 => Ok(text),
        _ => Err(format!("{text} (code {code})").into()),
    }
}

struct Node(Handle);

// Any thread may use a node at any time.
unsafe impl Send for Node {}
unsafe impl Sync for Node {}

impl Node {
    fn open(folder: &str) -> Outcome<Node> {
        let (name, value) = (CString::new("node.data_dir")?, CString::new(folder)?);
        let setting = Setting(name.as_ptr(), value.as_ptr());
        let mut handle = ptr::null_mut();
        unsafe { wait(kvorum_open(&setting, 1, &mut handle))? };
        Ok(Node(handle))
    }

    fn execute(&self, words: &[&str]) -> Outcome<String> {
        let words: Vec<_> = words.iter().map(|w| Bytes(w.as_ptr(), w.len())).collect();
        let command = Command(words.as_ptr(), words.len());
        unsafe { wait(kvorum_execute(self.0, command, ptr::null())) }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        unsafe { kvorum_node_free(self.0) }
    }
}

fn main() -> Outcome<()> {
    let node = Node::open(env::args().nth(1).as_deref().unwrap_or("hello-data"))?;
    node.execute(&["SET", "greeting", "hello from Rust"])?;
    println!("{}", node.execute(&["GET", "greeting"])?);
    Ok(())
}
