import EventModel
import SansIO

/// Pages of lists ordered by name (spec: control §1.9).
package struct Page {
    /// How many elements the page may have.
    package let limit: Int
    /// Where the page before ended; nil for the first page.
    package let after: String?

    package static let foreignToken = AWSError.validation(
        "Parameter NextToken is not valid. Reason: The token was not issued by this service."
    )

    /// Reads the member for the length of the page, and `NextToken`; the token is the base-16 form of the last name of the page
    /// before.
    package init(_ checker: inout ConstraintChecker, limit name: String = "Limit") throws(AWSError) {
        limit = checker.integer(name, range: 1...100) ?? 100
        guard let token = checker.string("NextToken", length: 1...2_048) else {
            after = nil
            return
        }
        guard let bytes = Hexadecimal.bytes(token), let name = String(validating: bytes, as: UTF8.self) else {
            throw Self.foreignToken
        }
        after = name
    }

    /// The token for the page after one that ended with this name.
    package static func token(_ last: String) -> String { Hexadecimal.text(last.utf8) }

    /// Cuts the page out of names in byte order. It looks only at a few names outside of the page, however many there are.
    ///
    /// - Parameters:
    ///   - names: the names.
    ///   - prefix: what the names of the page begin with; nil for all.
    /// - Returns: the page, and the token of the next one; nil on the last page.
    package func cut<Names: RandomAccessCollection>(
        _ names: Names,
        prefix: String? = nil
    ) -> (names: Names.SubSequence, token: String?) where Names.Element == String, Names.Index == Int {
        let prefix = prefix ?? ""
        var start = names.orderedIndex { $0.utf8.lexicographicallyPrecedes(prefix.utf8) }
        if let after { start = max(start, names.orderedIndex { !after.utf8.lexicographicallyPrecedes($0.utf8) }) }
        var end = start
        var last: String?
        while end < names.endIndex {
            let name = names[end]
            guard name.utf8.starts(with: prefix.utf8) else { break }
            if end - start == limit { return (names[start..<end], last.map(Self.token)) }
            last = name
            end += 1
        }
        return (names[start..<end], nil)
    }
}
