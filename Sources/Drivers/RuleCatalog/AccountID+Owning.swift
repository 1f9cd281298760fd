import EventModel

extension AccountID {
    /// The account in an ARN.
    package init?(owning text: String) {
        guard let arn = ARN(text) else { return nil }
        self.init(arn.account)
    }
}
