/// A word of a command for a POSIX shell.
enum ShellWord {
    static func quoted(_ word: String) -> String {
        if word.wholeMatch(of: /[A-Za-z0-9_.\/:@%+-]+/.matchingSemantics(.unicodeScalar)) != nil { return word }
        // By bytes, because a quote with a combining mark is another Character.
        return "'" + String(decoding: Array(word.utf8).replacing("'".utf8, with: "'\\''".utf8), as: UTF8.self) + "'"
    }
}
