import Authorization
import EventModel
import Foundation
import NodeSettings

/// An account of `busbar dev` with its access key, as `keys.json` has it.
struct DevelopmentProfile: Codable, Sendable, Equatable {
    var name: String
    var account: String
    var accessKeyID: String
    var secret: String
}

/// The accounts and keys that the options of `busbar dev` ask for.
package struct DevelopmentProfiles: Sendable {
    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    private struct Account: Sendable {
        let name: String
        let id: AccountID
    }

    private struct Key: Sendable {
        let name: String
        let id: String
        let secret: String
    }

    private static let standardAccounts: [String] = ["a=111122223333", "b=444455556666"]
    /// The secret that the manual and the pytest fixture show.
    private static let publishedSecret: String = "secret-for-tests"

    private let accounts: [Account]
    private let keys: [Key]

    /// Parses values of the forms `NAME=ID` and `NAME=KEY_ID:SECRET`.
    package init(accounts: [String], keys: [String]) throws {
        self.accounts = try (Self.standardAccounts + accounts).map(Self.account)
        self.keys = try keys.map(Self.key)
        guard Set(self.keys.map(\.name)).count == keys.count else {
            throw Failure(description: "--key names a profile twice; each has one key.")
        }
    }

    private static func account(_ text: String) throws -> Account {
        guard let match = text.wholeMatch(of: /([A-Za-z0-9_-]{1,64})=(.*)/.matchingSemantics(.unicodeScalar)),
            let id = AccountID(match.2)
        else {
            throw Failure(
                description: "--account must be like c=777788889999: a name of letters, digits, '-' and '_', "
                    + "and twelve digits."
            )
        }
        return Account(name: String(match.1), id: id)
    }

    private static func key(_ text: String) throws -> Key {
        let form = /([A-Za-z0-9_-]{1,64})=([A-Za-z0-9_-]{1,128}):([!-~]{16,128})/.matchingSemantics(.unicodeScalar)
        guard let match = text.wholeMatch(of: form) else {
            throw Failure(
                description: "--key must be like a=KEY_ID:SECRET. The id has letters, digits, '-' and '_', "
                    + "and the secret 16 to 128 ASCII characters without spaces."
            )
        }
        guard !match.2.hasPrefix(AccessKeyID.Kind.session.rawValue) else {
            throw Failure(description: "--key \(match.1): only the ids of temporary credentials begin with ASIA.")
        }
        return Key(name: String(match.1), id: String(match.2), secret: String(match.3))
    }

    /// Refuses keys that everybody knows, also those that an earlier start has stored.
    static func requirePrivateKeys(_ profiles: [DevelopmentProfile]) throws {
        guard let profile = profiles.first(where: { $0.secret == publishedSecret }) else { return }
        throw Failure(
            description: "--host: the profile \(profile.name) has the secret of the manual, which everybody knows. "
                + "Give it another with --key \(profile.name)=\(profile.accessKeyID):$(openssl rand -hex 16)."
        )
    }

    /// Adds the accounts to the profiles of an earlier start, and replaces the keys. Other new profiles get random keys.
    func applied(to earlier: [DevelopmentProfile]) throws -> [DevelopmentProfile] {
        var profiles: [DevelopmentProfile] = earlier
        var random: any RandomNumberGenerator = SystemRandomNumberGenerator()
        for account in accounts {
            let id: String = account.id.description
            if let known = profiles.first(where: { $0.name == account.name || $0.account == id }) {
                guard known.name == account.name, known.account == id else {
                    throw Failure(
                        description: "--account \(account.name)=\(id): the node has \(known.name)=\(known.account)."
                    )
                }
                continue
            }
            profiles.append(
                DevelopmentProfile(
                    name: account.name,
                    account: id,
                    accessKeyID: AccessKeyID.make(.longTerm, account: account.id, using: &random),
                    secret: RandomText.make(40, of: RandomText.secret)
                )
            )
        }
        for key in keys {
            guard let index = profiles.firstIndex(where: { $0.name == key.name }) else {
                throw Failure(description: "--key \(key.name): no such profile. Add it with --account \(key.name)=ID.")
            }
            profiles[index].accessKeyID = key.id
            profiles[index].secret = key.secret
        }
        for key in keys where profiles.count(where: { $0.accessKeyID == key.id }) > 1 {
            throw Failure(description: "--key \(key.name): another profile has the key id \(key.id).")
        }
        return profiles
    }
}
