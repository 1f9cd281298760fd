/// The keys that tenants manage, by ARN.
///
/// A key wraps and unwraps in every state until it is deleted, because the store must recover and park events while a key is
/// disabled. The services above the store refuse or pause its use.
package protocol CustomerKeyPort: AnyObject {
    /// Encrypts a data key; nil if the key does not exist.
    func wrap(_ dataKey: [UInt8], under key: String, context: [UInt8]) -> [UInt8]?
    /// Decrypts a data key; nil if the key does not exist or authentication fails.
    func unwrap(_ wrapped: [UInt8], under key: String, context: [UInt8]) -> [UInt8]?
}
