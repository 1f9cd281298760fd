import Foundation

/// The section `encryption` of a new installation, for a configuration that a test writes. Its root key is in `directory`.
func defaultEncryption(in directory: URL) throws -> String {
    let key = directory.appendingPathComponent("root.key")
    try String(repeating: "5a", count: 32).write(to: key, atomically: true, encoding: .utf8)
    try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: key.path)
    return "encryption: {rootKey: {file: \(key.path)}}"
}
