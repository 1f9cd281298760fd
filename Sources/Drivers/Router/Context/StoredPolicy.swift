import ServiceKit

/// The policy of a resource of any kind.
package struct StoredPolicy {
    package typealias Completion = (ResourceError?) -> Void
    package typealias Update = (_ edit: @escaping (String) -> String, _ completion: @escaping Completion) -> Void

    package let resourceARN: () -> String
    package let text: String
    /// Durably edits the policy as it is by then. It succeeds if the policy or its resource is gone.
    package let update: Update

    package init(of resourceARN: @autoclosure @escaping () -> String, text: String, update: @escaping Update) {
        self.resourceARN = resourceARN
        self.text = text
        self.update = update
    }
}
