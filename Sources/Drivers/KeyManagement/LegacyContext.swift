import Authorization

extension KeyUser {
    package init(_ subject: AccessRequest.Subject, _ context: ConditionValues) {
        self.init(subject, from: LegacyContext(context).origin)
    }
}
