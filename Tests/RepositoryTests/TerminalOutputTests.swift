import Testing

@Suite struct TerminalOutputTests {
    private static let layers = ["Sources/Adapters/", "Sources/Client/", "Sources/Node/"]

    /// Only the executable has the `print` that escapes.
    @Test func modulesDoNotPrint() {
        let files = Repository.sources.filter { Self.layers.contains(where: $0.path.hasPrefix) }
        #expect(files.filter { !$0.swift.joined.offsets(ofWord: "print(").isEmpty }.map(\.path) == [])
    }

    /// Everything else uses `print` or `StandardStreams`, which escape control characters.
    @Test func noCommandBypassesEscaping() {
        let writers = ["Print", "StandardStreams", "Terminal", "LogOutput"].map { "/\($0).swift" }
        for file in Repository.sources
        where (Self.layers + ["Sources/busbar/"]).contains(where: file.path.hasPrefix)
            && !writers.contains(where: file.path.hasSuffix)
        {
            for call in ["Swift.print", "FileHandle.standardOutput", "FileHandle.standardError", "fputs(", "fwrite("] {
                let isUsed = file.text.contains(call)
                #expect(!isUsed, "\(file.path) uses \(call)")
            }
        }
    }
}
