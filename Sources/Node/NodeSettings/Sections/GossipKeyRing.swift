import COpenSSL
import Foundation
import Glibc
import SansIO

/// The keys that encrypt gossip, as in the key ring file: 64 hexadecimal digits per line, the key in use first.
///
/// A datagram names its key by number, so keys can change without a pause: first every node gets the new key, then every node
/// uses it, and then every node removes the old one.
package struct GossipKeyRing: Equatable, Sendable {
    /// Why a ring cannot be used or changed.
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    package struct Key: Hashable, Sendable {
        package let bytes: [UInt8]
        /// Identifies the key in datagrams and for people: the first bytes of a digest of the key.
        package let number: UInt32

        init(bytes: [UInt8]) {
            self.bytes = bytes
            // The prefix separates this digest from any other use of the key.
            let digest = OpenSSLDigest.sha256(Array("busbar gossip key".utf8) + bytes)
            number = digest.prefix(4).reduce(0) { $0 << 8 | UInt32($1) }
        }

        package var name: String { Self.name(number) }

        package static func name(_ number: UInt32) -> String { Hexadecimal.text(number) }
    }

    /// The keys that decrypt datagrams; the first one encrypts them. There is at least one.
    package private(set) var keys: [Key]
    /// A rotation needs two keys; the others leave room for interrupted rotations.
    static let maximumKeys = 8

    /// Reads the text of a ring file. Empty lines and lines that start with `#` are ignored.
    package init(_ text: String) throws(Failure) {
        keys = []
        for (index, line) in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated() {
            let word = line.trimmingCharacters(in: .whitespaces)
            guard !word.isEmpty, !word.hasPrefix("#") else { continue }
            guard let key = Self.key(hexadecimal: word) else {
                throw Failure(description: "line \(index + 1) is not 64 hexadecimal digits")
            }
            if keys.contains(where: { $0.number == key.number }) {
                throw Failure(description: "line \(index + 1) repeats a key")
            }
            keys.append(key)
        }
        guard !keys.isEmpty else { throw Failure(description: "there is no key") }
        guard keys.count <= Self.maximumKeys else {
            throw Failure(description: "there are more than \(Self.maximumKeys) keys")
        }
    }

    package static func load(_ file: String) throws(Failure) -> GossipKeyRing {
        let text: String
        do throws(TextFile.Failure) {
            text = try TextFile.read(file, limit: .document)
        } catch {
            throw Failure(description: "the key ring \(file) cannot be read: \(error)")
        }
        do {
            return try GossipKeyRing(text)
        } catch {
            throw Failure(description: "the key ring \(file) cannot be used: \(error)")
        }
    }

    package var text: String { keys.map { Hexadecimal.text($0.bytes) + "\n" }.joined() }

    /// Replaces a ring file atomically, and waits until it is on the disk. Only its owner may read it.
    package func save(_ file: String) throws(Failure) {
        do throws(TextFile.Failure) {
            try DurableFile.write(text, to: file)
        } catch {
            throw Failure(description: "the key ring \(error)")
        }
    }

    /// Adds a key that decrypts datagrams but does not encrypt them yet. A known key stays as it is.
    package mutating func add(_ bytes: [UInt8]) throws(Failure) {
        let key = Key(bytes: bytes)
        guard bytes.count == 32 else { throw Failure(description: "a key has 32 bytes") }
        if keys.contains(key) { return }
        guard keys.count < Self.maximumKeys, !keys.contains(where: { $0.number == key.number }) else {
            throw Failure(description: "the ring takes no further key")
        }
        keys.append(key)
    }

    /// Makes a key of the ring the one that encrypts.
    package mutating func use(_ number: UInt32) throws(Failure) {
        guard let index = keys.firstIndex(where: { $0.number == number }) else {
            throw Failure(description: "the ring has no key \(Key.name(number))")
        }
        keys.insert(keys.remove(at: index), at: 0)
    }

    /// Removes a key that is not in use. Removing an unknown key has no effect.
    package mutating func remove(_ number: UInt32) throws(Failure) {
        guard keys[0].number != number else {
            throw Failure(description: "the key \(Key.name(number)) is in use")
        }
        keys.removeAll { $0.number == number }
    }

    /// A key from 64 hexadecimal digits; nil for any other text.
    package static func key(hexadecimal text: some StringProtocol) -> Key? {
        guard let bytes = Hexadecimal.bytes(text), bytes.count == 32 else { return nil }
        return Key(bytes: bytes)
    }
}
