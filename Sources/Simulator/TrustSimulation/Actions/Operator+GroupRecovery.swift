/// The recovery of all cells of the group.
extension Operator {
    func prepareGroupRecovery() -> Work? { nil }
}
