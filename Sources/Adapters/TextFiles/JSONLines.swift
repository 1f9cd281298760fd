/// JSON texts with one line each. Commands are not optimized (decision 32), so their loops over the bytes of events are here.
package enum JSONLines {
    /// The lines that are not empty.
    package static func split(_ bytes: ArraySlice<UInt8>) -> [ArraySlice<UInt8>] { bytes.split(separator: 0x0A) }

    /// The lines with a line break between them.
    package static func joined(_ lines: [[UInt8]]) -> [UInt8] { Array(lines.joined(separator: [0x0A])) }

    /// A JSON text as one line. Outside of strings, which have none, the end of a line is only white space.
    package static func line(of json: String) -> [UInt8] { json.utf8.map { $0 == 0x0A || $0 == 0x0D ? 0x20 : $0 } }
}
