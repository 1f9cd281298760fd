import EventModel

/// What `Ref` and `Fn::GetAtt` give for a resource that exists. Neither is a secret.
package struct ResourceIdentity: Equatable, Sendable {
    package var reference: String
    package var attributes: JSONObject
    /// Tells the resource from a later one of the same name, where no mark can: a creation time, or a random id.
    package var fingerprint: String?

    package init(reference: String, attributes: JSONObject = [:], fingerprint: String? = nil) {
        self.reference = reference
        self.attributes = attributes
        self.fingerprint = fingerprint
    }
}
