package struct PromotionFailure: Error, CustomStringConvertible {
    /// One line, because other messages quote it.
    package let description: String
    package let lines: [String]

    package init(_ description: String) {
        self.description = description
        lines = [description]
    }

    init(rival: Incarnation) {
        self.init(
            "another copy was promoted meanwhile, to incarnation \(rival), so this one is not. "
                + "To replace that copy too, move the data away, and restore again"
        )
    }

    package init(obstacles: [String]) {
        let title: String = "the copy is not promoted, because its node would not serve:"
        let advice: String =
            "Correct that, or use `busbar recover`, which gives the node a fresh identity. "
            + "`busbar promote --force` supersedes the original all the same"
        description = "\(title) \(obstacles.joined(separator: "; ")). \(advice)"
        lines = [title] + obstacles.map { "  - \($0)" } + [advice]
    }
}
