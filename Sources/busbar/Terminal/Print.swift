import NodeSettings

/// Prints one escaped line. It shadows the standard library's function in this module, so no command can forget to escape.
func print(_ items: Any..., separator: String = " ", terminator: String = "\n") {
    Swift.print(TerminalText.escaped(items.map { "\($0)" }.joined(separator: separator)), terminator: terminator)
}
