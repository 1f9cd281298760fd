import Accounting

extension APIFront {
    /// Changes that free memory, end work or give consumers their credentials.
    private static let relieving: [String] = [
        "Delete", "Remove", "Purge", "Stop", "Disable", "Deactivate", "Cancel", "Detach", "Untag", "AssumeRole",
    ]
    /// Calls that bring events or messages.
    private static let bringing: [String] = ["Put", "Send", "Invoke"]

    /// Refuses new work while the node is near its memory limit. Reads, receives and deletes go on.
    package func requireMemory(for called: NamedOperation, _ service: ServedService) throws(AWSError) {
        guard ledger.memory.isShort else { return }
        let isNewWork =
            switch called.operation.audit.kind {
            case .read: false
            case .change: !Self.relieving.contains(where: called.name.hasPrefix)
            case .data: Self.bringing.contains(where: called.name.hasPrefix)
            }
        if isNewWork { throw AWSError(service.model.throttling, "The node is short of memory. Try again in a moment.") }
    }
}
