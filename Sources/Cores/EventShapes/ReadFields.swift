import EventPattern
import Expressions
import SansIO

/// The fields on which a pattern or an expression relies, by names such as `detail.total`, sorted.
package enum ReadFields {
    /// Leaves out the fields that are only tested for absence.
    package static func of(_ pattern: Pattern) -> [TextKey] {
        let paths: [Int] = pattern.conditions.filter { !$0.alternatives.allSatisfy(\.isAbsence) }.map(\.path)
        return Set(paths).map { TextKey(String(decoding: pattern.paths[$0], as: UTF8.self)) }.sorted()
    }

    /// The names begin with `Data`, `Metadata` or `SystemMetadata`. A computed path counts as far as it is written out, and a field
    /// that is only given to `$exists` does not count. The expression needs one field of each list.
    package static func of(_ expression: Expression) -> [[TextKey]] {
        expression.namedPaths.map { choice in choice.map { TextKey($0.map(\.text).joined(separator: ".")) }.sorted() }
            .sorted { $0.lexicographicallyPrecedes($1) }
    }
}
