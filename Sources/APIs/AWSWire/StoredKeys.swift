/// The access keys that tenants create. A service that conforms is asked for keys that the configuration does not have.
package protocol StoredKeys: AnyObject {
    /// A key that may sign now.
    func key(_ id: String) -> AccessKeys.Key?
    /// Called when a key from any source has authenticated a request.
    func noteUse(of id: String, service: String, region: String)
}

extension APIFront {
    /// A long-term key of the configuration or of IAM.
    package func key(_ id: String) -> AccessKeys.Key? { keys[id] ?? storedKeys?.key(id) }
}
