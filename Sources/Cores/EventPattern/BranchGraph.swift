import SansIO

/// The branches of a pattern before they are written out. Each way from the last node back to the first is one branch.
///
/// Every condition is stored once, so the graph is linear in the text however `$or` nests and multiplies.
struct BranchGraph {
    private struct Node {
        /// The nodes whose branches this one continues, in the order of expansion.
        var sources: [Int]
        var branches: Int
        /// Conditions by path.
        var conditions: [Int32: Int32] = [:]
    }

    private var nodes: [Node] = [Node(sources: [], branches: 1)]
    /// The nodes and conditions that the expansion has visited: each at most once for each branch.
    private(set) var steps: Int = 0
    /// The lowest path that a branch names twice. Complete after the expansion.
    private(set) var repeatedPath: Int32?

    /// The node that receives conditions.
    var current: Int { nodes.count - 1 }
    var branchCount: Int { nodes[current].branches }
    /// The nodes, links and conditions that are stored.
    var size: Int { nodes.reduce(0) { $0 + 1 + $1.sources.count + $1.conditions.count } }

    mutating func addNode(after sources: [Int]) {
        let branches = sources.reduce(0) { $0 + nodes[$1].branches }
        nodes.append(Node(sources: sources, branches: branches))
    }

    /// Gives every current branch a condition, which replaces an earlier one at that path.
    mutating func set(_ condition: Int32, at path: Int32, maximumFields: Int) throws(PatternError) {
        let index = current
        if nodes[index].conditions.updateValue(condition, forKey: path) != nil { noteRepeated(path) }
        try Self.check(fields: nodes[index].conditions.count, maximumFields)
    }

    /// The conditions of each branch, in no order. `paths` is above the number of every path.
    mutating func expand(paths: Int, maximumFields: Int, work: WorkBudget) throws(PatternError) -> [[Int32]] {
        var branches: [[Int32]] = []
        var chosen: [(path: Int32, condition: Int32)] = []
        var isTaken = [Bool](repeating: false, count: paths)
        var pending: [(node: Int, kept: Int)] = [(current, 0)]
        while let (index, kept) = pending.popLast() {
            while chosen.count > kept { isTaken[Int(chosen.removeLast().path)] = false }
            let node = nodes[index]
            steps += 1 + node.conditions.count
            // The conditions of a finished branch are numbered and sorted afterwards.
            let sorted = node.sources.isEmpty ? chosen.count + node.conditions.count : 0
            try work.require(PatternCost.lookup * (2 + node.conditions.count + 3 * sorted))
            // The walk goes backward through the text, so the first condition at a path is the one that counts.
            for (path, condition) in node.conditions {
                guard !isTaken[Int(path)] else {
                    noteRepeated(path)
                    continue
                }
                isTaken[Int(path)] = true
                chosen.append((path, condition))
            }
            try Self.check(fields: chosen.count, maximumFields)
            if node.sources.isEmpty { branches.append(chosen.map(\.condition)) }
            for source in node.sources.reversed() { pending.append((source, chosen.count)) }
        }
        return branches
    }

    private mutating func noteRepeated(_ path: Int32) { repeatedPath = min(path, repeatedPath ?? path) }

    private static func check(fields: Int, _ maximum: Int) throws(PatternError) {
        guard fields <= maximum else { throw PatternError("A branch of the pattern has more than \(maximum) fields") }
    }
}
