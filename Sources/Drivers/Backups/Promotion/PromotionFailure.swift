package struct PromotionFailure: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }

    init(rival: Incarnation) {
        self.init(
            "another copy was promoted meanwhile, to incarnation \(rival), so this one is not. "
                + "To replace that copy too, move the data away, and restore again"
        )
    }

    package init(obstacles: [String]) {
        self.init(
            "the copy is not promoted, because its node would not serve:\n"
                + obstacles.map { "  - \($0)\n" }.joined()
                + "Correct that, or use `busbar recover`, which gives the node a fresh identity. "
                + "`busbar promote --force` supersedes the original all the same"
        )
    }
}
