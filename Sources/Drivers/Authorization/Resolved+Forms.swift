import EventModel

extension Resolved where Address == AccountID {
    /// Resolves `*`, the resource of actions that concern a whole account.
    package init(allOf account: AccountID, in region: String) {
        self.init(address: account, resource: .all(of: account, in: region))
    }
}

extension Resolved {
    /// The same resource with the address in another form.
    package func map<Other>(_ transform: (Address) -> Other) -> Resolved<Other> {
        Resolved<Other>(address: transform(address), resource: resource)
    }
}
