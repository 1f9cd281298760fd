import EventModel
import SansIO

extension Page {
    package static let foreignToken = PageDialect().foreignToken

    package init(_ checker: inout ConstraintChecker, limit name: String) throws(AWSError) {
        try self.init(&checker, PageDialect { $0.limitField = name })
    }

    package static func token(_ last: String) -> String { Hexadecimal.text(last.utf8) }

    package func cut<Names: RandomAccessCollection>(
        _ names: Names,
        prefix: String? = nil
    ) -> (names: [String], token: String?) where Names.Element == String, Names.Index == Int {
        let (items, last) = cut(names, prefix: prefix) { $0 }
        return (items, last.map(Self.token))
    }
}
