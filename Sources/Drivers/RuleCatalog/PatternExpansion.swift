import EventPattern

/// The size of a compiled pattern. Each branch of `$or` counts with the paths and operands of its fields, so 4 KB of text
/// can count as hundreds of megabytes.
package struct PatternExpansion {
    static let maximumBytes: Int = 8 << 20
    /// The steps of compiling paths and operands, for each byte of their footprint.
    package static let stepsPerByte: Int = 16
    /// A larger footprint comes from repetitions, which cost less: the branches of `$or`, and the common part of nested paths.
    private static let unexpandedBytes: Int = 512 << 10
    /// What a part of a path or an operand counts beside its text.
    private static let itemBytes: Int = 32

    /// A step of a compiled path, or a placeholder.
    private static let stepBytes: Int = 192

    let bytes: Int

    package init(_ pattern: Pattern) {
        let conditions = pattern.conditions.map { condition in
            let operands = condition.alternatives.map(\.description).joined(separator: ",").utf8
            let path = pattern.paths[condition.path]
            let items = 2 + path.count { $0 == UInt8(ascii: ".") } + operands.count { $0 == UInt8(ascii: ",") }
            return path.count + operands.count + items * Self.itemBytes
        }
        bytes = pattern.branches.reduce(0) { sum, branch in branch.conditions.reduce(sum) { $0 + conditions[Int($1)] } }
    }

    /// The memory of a compiled pattern: its branches, and the tree of paths and operands that they share.
    package static func footprint(of pattern: Pattern, text: String) -> Int {
        PatternExpansion(pattern).bytes + footprint(ofPathsIn: text) + pattern.paths.reduce(0) { $0 + 2 * $1.count }
    }

    /// The steps of adding a rule with this footprint to a matcher, or of removing it.
    package static func steps(forRuleOf bytes: Int) -> Int {
        stepsPerByte * min(bytes, unexpandedBytes) + 3 * max(0, bytes - unexpandedBytes)
    }

    /// The memory of what the paths and placeholders in a text compile to.
    package static func footprint(ofPathsIn text: String) -> Int {
        stepBytes * text.utf8.count { ".,{[<".utf8.contains($0) }
    }

    /// Why a new pattern of this size is refused; nil if it is not.
    package var refusal: String? {
        guard bytes > Self.maximumBytes else { return nil }
        return "With $or expanded, the pattern exceeds the limit of \(Self.maximumBytes) bytes. Use fewer combinations."
    }
}
