import SansIO

/// Derives the marks and the generated names of a stack's resources.
///
/// A mark begins with the name that the user has typed, so no record can claim the resources of another stack. Records and deployed
/// resources depend on these results: they must never change.
struct StackNames {
    let stack: String
    let token: String

    static func isValid(_ name: String) -> Bool {
        let bytes: [UInt8] = Array(name.utf8)
        let isLetter: (UInt8) -> Bool = { (0x61...0x7A).contains($0 | 0x20) }
        return bytes.count <= 128 && bytes.first.map(isLetter) == true
            && bytes.allSatisfy { isLetter($0) || (0x30...0x39).contains($0) || $0 == UInt8(ascii: "-") }
    }

    func id(partition: String, region: String, account: String) -> String {
        "arn:\(partition):cloudformation:\(region):\(account):stack/\(stack)/\(token)"
    }

    func owner(of entry: Entry) -> String { ownerPrefix(of: entry.origin) + String(entry.generation) }

    /// The generation in a mark of this stack and origin.
    func generation(in owner: String, of origin: String) -> Int? {
        let prefix: String = ownerPrefix(of: origin)
        guard owner.hasBytePrefix(prefix),
            let generation = Int(String(decoding: owner.utf8.dropFirst(prefix.utf8.count), as: UTF8.self)),
            Entry.generations.contains(generation)
        else { return nil }
        return generation
    }

    /// It is not random, so that a record that was restored from a backup finds the resources that were made after it.
    func suffix(of entry: Entry) -> String { Self.hash("\(token)/\(entry.origin)/\(entry.generation)") }

    private func ownerPrefix(of origin: String) -> String {
        "\(stack)/\(String(decoding: origin.utf8.prefix(64), as: UTF8.self))/\(Self.hash("\(token)/\(origin)"))-"
    }

    /// Twelve letters and digits, from FNV-1a and a final mix.
    private static func hash(_ text: String) -> String {
        var state: UInt64 = 0xCBF2_9CE4_8422_2325
        for byte in text.utf8 { state = (state ^ UInt64(byte)) &* 0x0000_0100_0000_01B3 }
        state = (state ^ (state >> 32)) &* 0x9E37_79B9_7F4A_7C15
        let digits: String = String(state >> 4, radix: 32, uppercase: true)
        return String(repeating: "0", count: 12 - digits.utf8.count) + digits
    }
}
