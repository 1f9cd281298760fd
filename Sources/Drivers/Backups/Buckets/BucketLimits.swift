/// What every kind of bucket accepts. Listings leave out other names.
package enum BucketLimits {
    package static let maximumObjectBytes: Int = 64 << 20

    /// A name has segments of letters, digits, `-`, `_` and `.`, joined by `/`. None begins with a dot. So it needs no escaping in
    /// a URL, and cannot leave a directory.
    package static func isName(_ text: String) -> Bool {
        text.utf8.count <= 700
            && text.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false).allSatisfy { segment in
                (1...200).contains(segment.count) && segment.first != UInt8(ascii: ".")
                    && segment.allSatisfy {
                        (0x30...0x39).contains($0) || (0x61...0x7A).contains($0 | 0x20) || "-_.".utf8.contains($0)
                    }
            }
    }

    package static func check(_ name: String, bytes: Int = 0) throws(BucketFailure) {
        guard isName(name) else { throw BucketFailure("an object cannot have the name '\(name)'") }
        guard bytes <= maximumObjectBytes else {
            throw BucketFailure("\(name) has more than \(maximumObjectBytes >> 20) MB")
        }
    }

    /// A prefix is the beginning of a name.
    package static func check(prefix: String) throws(BucketFailure) {
        guard isName(prefix + "x") else { throw BucketFailure("no name begins with '\(prefix)'") }
    }
}
