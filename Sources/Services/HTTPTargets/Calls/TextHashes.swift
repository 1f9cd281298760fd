/// Finds texts of a set in another text by a rolling hash (Karp and Rabin).
///
/// A lookup costs one step for each distinct length, however long the texts are and however much they resemble the other text.
/// Matches are not verified, so it suits only uses for which a rare false match is harmless.
struct TextHashes {
    /// A text that is searched.
    struct Haystack {
        /// The hash of each prefix, by its length.
        fileprivate var prefixes: [UInt64] = [0]

        init(_ text: [UInt8]) {
            prefixes.reserveCapacity(text.count + 1)
            for byte in text { prefixes.append(TextHashes.extend(prefixes[prefixes.count - 1], byte)) }
        }
    }

    /// The texts of one length.
    private struct Group {
        let length: Int
        /// The base to the power of the length.
        let power: UInt64
        /// A bit for the highest six bits of each hash, which saves most lookups in the set.
        var filter: UInt64 = 0
        var hashes: Set<UInt64> = []
    }

    private static let base: UInt64 = 0x9E37_79B9_7F4A_7C15
    /// The longest first.
    private var groups: [Group] = []

    var count: Int { groups.reduce(0) { $0 + $1.hashes.count } }
    /// The steps of one lookup.
    var distinctLengths: Int { groups.count }

    private static func extend(_ hash: UInt64, _ byte: UInt8) -> UInt64 { (hash &+ UInt64(byte) &+ 1) &* base }

    mutating func insert(_ text: [UInt8]) {
        let index = groups.firstIndex { $0.length <= text.count } ?? groups.count
        if index == groups.count || groups[index].length != text.count {
            groups.insert(
                Group(length: text.count, power: text.reduce(1) { power, _ in power &* Self.base }),
                at: index
            )
        }
        let hash = text.reduce(0, Self.extend)
        groups[index].filter |= 1 << (hash >> 58)
        groups[index].hashes.insert(hash)
    }

    /// The length of the longest text that begins at an offset; 0 if there is none.
    func longestMatch(in haystack: Haystack, at offset: Int) -> Int {
        for index in groups.indices {
            let end = offset + groups[index].length
            guard end < haystack.prefixes.count else { continue }
            let hash = haystack.prefixes[end] &- haystack.prefixes[offset] &* groups[index].power
            if groups[index].filter & 1 << (hash >> 58) != 0, groups[index].hashes.contains(hash) {
                return end - offset
            }
        }
        return 0
    }
}
