import Testing

@Suite struct TerminalOutputTests {
    /// Everything else uses `print` or `StandardStreams`, which escape control characters.
    @Test func noCommandBypassesEscaping() {
        let writers = ["TerminalText", "StandardStreams", "Terminal", "LogOutput"].map { "/\($0).swift" }
        for file in Repository.sources
        where file.path.hasPrefix("Sources/busbar/") && !writers.contains(where: file.path.hasSuffix) {
            for call in ["Swift.print", "FileHandle.standardOutput", "FileHandle.standardError", "fputs(", "fwrite("] {
                let isUsed = file.text.contains(call)
                #expect(!isUsed, "\(file.path) uses \(call)")
            }
        }
    }
}
