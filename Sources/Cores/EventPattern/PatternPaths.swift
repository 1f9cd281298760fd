/// Numbers the paths of a pattern. They form a tree, so a long prefix is stored once however many fields share it.
struct PatternPaths {
    private struct Step: Hashable {
        var parent: Int32
        var name: ArraySlice<UInt8>
    }

    /// The number of the pattern's outermost object.
    static let root: Int32 = -1

    private var steps: [Step] = []
    private var numbers: [Step: Int32] = [:]

    var count: Int { steps.count }

    /// The number of a member. A name with dots has the same number as the nested objects that it stands for.
    mutating func number(of name: [UInt8], in parent: Int32) -> Int32 {
        var path = parent
        for part in name.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false) {
            let step = Step(parent: path, name: part)
            path = numbers[step] ?? Int32(steps.count)
            guard Int(path) == steps.count else { continue }
            numbers[step] = path
            steps.append(step)
        }
        return path
    }

    /// The names from the root, joined with dots.
    func text(of path: Int32) -> [UInt8] {
        var reversed: [UInt8] = []
        var path = path
        while path != Self.root {
            reversed.append(contentsOf: steps[Int(path)].name.reversed())
            path = steps[Int(path)].parent
            if path != Self.root { reversed.append(UInt8(ascii: ".")) }
        }
        return reversed.reversed()
    }
}
