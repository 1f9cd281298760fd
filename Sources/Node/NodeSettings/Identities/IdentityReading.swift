import EventModel
import Foundation

/// What an identity file says now, with the mistakes of its entries.
struct IdentityReading {
    var accounts: [NodeConfiguration.Account]
    var problems: [FileRemark]
    var tree: FileNode
    /// The file, with empty entries in place of those that cannot be decoded.
    var file: IdentityFile

    /// - Throws: ``IdentityFile/Failure`` when the file as a whole cannot be used.
    init(_ data: Data, _ path: String, sealing: SealingKey?) throws {
        do throws(JSONError) {
            tree = try FileNode(json: Array(data))
        } catch {
            throw IdentityFile.Failure(description: "\(path) is not an identity file: \(error.words(in: Array(data)))")
        }
        var salvage = IdentitySalvage()
        do {
            file = try IdentityFile.decode(data, path)
        } catch {
            guard let rest = salvage.file(Array(data)) else { throw error }
            file = rest
        }
        problems = salvage.mistakes
        accounts = file.accounts(sealing: sealing, skipping: Set(problems.map(\.path)), remarks: &problems)
        for (index, account) in file.accounts.enumerated() {
            for (number, principal) in account.principals.enumerated() {
                do {
                    try IdentityFile.check(principal)
                } catch {
                    let place = "accounts[\(index)].principals[\(number)]"
                    problems.append(FileRemark(path: place, text: "\(error)"))
                }
            }
        }
    }
}

/// Reads the sound entries of an identity file in which others lack members or have members of a wrong type. Edited files may.
private struct IdentitySalvage {
    private(set) var mistakes: [FileRemark] = []

    /// The file, in which entries without content stand for the mistaken ones; nil when it has no list of accounts.
    mutating func file(_ bytes: [UInt8]) -> IdentityFile? {
        guard let root = (try? JSONValue(parsing: bytes))?.object, root["version"]?.integer == 1,
            let accounts = root["accounts"]?.array
        else { return nil }
        var file = IdentityFile()
        for (index, value) in accounts.enumerated() { file.accounts.append(account(value, "accounts[\(index)]")) }
        return file
    }

    private mutating func account(_ value: JSONValue, _ place: String) -> IdentityFile.Account {
        guard var account = decode(IdentityFile.Account.self, value, place) else {
            return IdentityFile.Account(id: "", organization: nil, keys: [], principals: [])
        }
        account.keys = keys(value, place)
        for (index, principal) in (value.object?["principals"]?.array ?? []).enumerated() {
            account.principals.append(self.principal(principal, "\(place).principals[\(index)]"))
        }
        return account
    }

    private mutating func principal(_ value: JSONValue, _ place: String) -> IdentityFile.Principal {
        guard var principal = decode(IdentityFile.Principal.self, value, place) else {
            return IdentityFile.Principal(kind: "user", name: "", path: "/", tags: [:], policies: [], keys: [])
        }
        principal.keys = keys(value, place)
        return principal
    }

    private mutating func keys(_ value: JSONValue, _ owner: String) -> [IdentityFile.Key] {
        (value.object?["keys"]?.array ?? []).enumerated().map { index, key in
            decode(IdentityFile.Key.self, key, "\(owner).keys[\(index)]")
                ?? IdentityFile.Key(id: "", sealed: "", active: false, created: "")
        }
    }

    /// Decodes an entry without the entries in its lists, which are decoded on their own.
    private mutating func decode<Entry: Decodable>(_ type: Entry.Type, _ value: JSONValue, _ place: String) -> Entry? {
        var value = value
        if var object = value.object {
            for list in ["keys", "principals"] where object[list]?.array != nil { object[list] = .array([]) }
            value = .object(object)
        }
        do {
            return try JSONDecoder().decode(type, from: Data(value.bytes))
        } catch {
            let words = IdentityFile.words(error).drop { ".: ".contains($0) }
            mistakes.append(FileRemark(path: place, text: String(words)))
            return nil
        }
    }
}
