/// Encrypts secrets for the store.
public protocol SecretSealer: AnyObject {
    /// Encrypts a secret that belongs to a resource; nil when that fails.
    func seal(_ secret: String, of owner: String) -> String?

    /// Decrypts a secret; nil when it was sealed with another key or for another resource, or is damaged.
    func open(_ sealed: String, of owner: String) -> String?
}
