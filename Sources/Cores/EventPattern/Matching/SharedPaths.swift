/// Where the paths of a rule lead through a node that several fields of one branch have in common. An array at such a node needs the
/// search for consistent memberships.
struct SharedPaths {
    /// For each path: how many of its first parts lead to such nodes.
    private(set) var depths: [Int]
    /// For each branch: whether it has such a node.
    private(set) var branches: [Bool]

    /// Each branch lists indexes into `paths`.
    init(_ paths: [[UInt8]], branches lists: [[Int]]) {
        depths = Array(repeating: 0, count: paths.count)
        branches = Array(repeating: false, count: lists.count)
        guard lists.contains(where: { $0.count > 1 }) else { return }
        var tree: Tree = Tree()
        let ends: [Int] = paths.map { tree.insert($0) }
        var lastBranches: [Int] = Array(repeating: -1, count: tree.nodes.count)
        var isShared: [Bool] = Array(repeating: false, count: tree.nodes.count)
        for (branch, list) in lists.enumerated() {
            for path in list {
                var node: Int = ends[path]
                while node != Tree.root, lastBranches[node] != branch {
                    lastBranches[node] = branch
                    node = tree.nodes[node].parent
                }
                guard node != Tree.root else { continue }
                isShared[node] = true
                branches[branch] = true
            }
        }
        for (path, end) in ends.enumerated() {
            var node: Int = end
            while node != Tree.root, !isShared[node] { node = tree.nodes[node].parent }
            depths[path] = tree.nodes[node].depth
        }
    }

    private struct Tree {
        struct Node {
            let parent: Int
            let depth: Int
        }

        private struct Edge: Hashable {
            let parent: Int
            let part: ArraySlice<UInt8>
        }

        static let root: Int = 0

        private(set) var nodes: [Node] = [Node(parent: root, depth: 0)]
        private var children: [Edge: Int] = [:]

        /// Returns the node at the end of the path.
        mutating func insert(_ path: [UInt8]) -> Int {
            var node: Int = Self.root
            for part in path.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false) {
                let edge: Edge = Edge(parent: node, part: part)
                if let child = children[edge] {
                    node = child
                    continue
                }
                children[edge] = nodes.count
                nodes.append(Node(parent: node, depth: nodes[node].depth + 1))
                node = nodes.count - 1
            }
            return node
        }
    }
}
