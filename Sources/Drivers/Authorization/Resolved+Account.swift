import EventModel

extension Resolved where Address == AccountID {
    /// Resolves `*`, the resource of actions that concern a whole account.
    package init(allOf account: AccountID, in region: String) {
        self.init(address: account, resource: .all(of: account, in: region))
    }
}
