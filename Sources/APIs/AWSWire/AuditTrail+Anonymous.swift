extension AuditTrail {
    /// Records the refusal of a sender that is no principal, or only counts it if its address has had many.
    package func refuse(_ operation: String, from address: String, code: String, _ record: () -> AuditRecord) {
        refuse(RefusalGate.Kind(who: address, what: operation, code: code), isKnown: false, record)
    }
}
