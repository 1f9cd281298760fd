extension Array {
    /// Keeps the order, except that an element waits for others. Both closures take the index of an element, and that of another.
    ///
    /// `mustFollow` is asked only about earlier elements, and always holds. `shouldFollow` holds unless it would close a cycle.
    func delaying(_ mustFollow: (Int, Int) -> Bool, preferably shouldFollow: (Int, Int) -> Bool) -> [Element] {
        var followers: [[Int]] = map { _ in [] }
        var waits: [Int] = map { _ in 0 }
        for index in indices {
            for earlier in 0..<index where mustFollow(index, earlier) {
                followers[earlier].append(index)
                waits[index] += 1
            }
        }
        for index in indices {
            let leaders: [Int] = indices.filter { shouldFollow(index, $0) }
            var behind: Set<Int> = [index]
            var pending: [Int] = leaders.isEmpty ? [] : [index]
            while let next = pending.popLast() {
                for follower in followers[next] where behind.insert(follower).inserted { pending.append(follower) }
            }
            for leader in leaders where !behind.contains(leader) {
                followers[leader].append(index)
                waits[index] += 1
            }
        }
        var result: [Element] = []
        while let next = waits.firstIndex(of: 0) {
            result.append(self[next])
            waits[next] = -1
            for follower in followers[next] { waits[follower] -= 1 }
        }
        precondition(result.count == count, "no wait closes a cycle")
        return result
    }
}
