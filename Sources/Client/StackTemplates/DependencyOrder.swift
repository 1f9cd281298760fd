/// Sorts the vertices of a graph so that dependencies come first, in linear time and without recursion.
struct DependencyOrder {
    private enum State: Equatable {
        case waiting
        case onPath(position: Int)
        case done
    }

    private struct Step {
        var vertex: Int
        var remaining: ArraySlice<Int>
    }

    private static let maximumCycles: Int = 10

    /// Every vertex once. Those that need not move keep their order.
    private(set) var order: [Int] = []
    /// Some of the cycles, and at least one if there is any. Each vertex needs the next, and the last one the first.
    private(set) var cycles: [[Int]] = []

    init(dependencies: [[Int]]) {
        var states: [State] = Array(repeating: .waiting, count: dependencies.count)
        var path: [Step] = []
        for root in dependencies.indices where states[root] == .waiting {
            states[root] = .onPath(position: 0)
            path.append(Step(vertex: root, remaining: dependencies[root][...]))
            while !path.isEmpty {
                guard let next = path[path.count - 1].remaining.popFirst() else {
                    let vertex: Int = path.removeLast().vertex
                    states[vertex] = .done
                    order.append(vertex)
                    continue
                }
                if states[next] == .waiting {
                    states[next] = .onPath(position: path.count)
                    path.append(Step(vertex: next, remaining: dependencies[next][...]))
                } else if case .onPath(let position) = states[next], cycles.count < Self.maximumCycles {
                    cycles.append(path[position...].map(\.vertex))
                }
            }
        }
        assert(order.count == dependencies.count)
    }

    /// Such as `'A' -> 'B' -> 'A'`, without the middle of a long cycle.
    static func describe(_ cycle: [Int], name: (Int) -> String) -> String {
        var names: [String] = cycle.prefix(12).map { Mistakes.quote(name($0)) }
        if cycle.count > names.count { names.append("\(cycle.count - names.count) more") }
        return (names + [names[0]]).joined(separator: " -> ")
    }
}
