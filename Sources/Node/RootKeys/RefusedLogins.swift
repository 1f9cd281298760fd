import Foundation
import NodeSettings
import SansIO

/// The AppRole logins that Vault has refused. They are not repeated, because five failures lock the role for everybody who uses it.
final class RefusedLogins {
    struct Login {
        fileprivate let digest: String
        fileprivate let file: String

        init(_ fields: [String], file: String) {
            var facts = stat()
            // An operator asks for another attempt by touching the file.
            let modified = stat(file, &facts) == 0 ? "\(facts.st_mtim.tv_sec).\(facts.st_mtim.tv_nsec)" : ""
            digest = Hexadecimal.text(
                OpenSSLDigest.sha256(Array((fields + [file, modified]).joined(separator: "\n").utf8))
            )
            self.file = file
        }
    }

    private struct Refusal: Codable {
        var text: String
        /// In seconds since 1970.
        var time, until: Int64
    }

    var now: () -> Timestamp = { .system }
    private let path: String?
    private var refused: [String: Refusal]

    /// With `directory`, refusals are kept in a file there, so that a node in a crash loop does not repeat them either.
    init(in directory: String? = nil) {
        path = directory.map { $0 + "/refused-logins.json" }
        let data = path.flatMap { FileManager.default.contents(atPath: $0) }
        refused = data.flatMap { try? JSONDecoder().decode([String: Refusal].self, from: $0) } ?? [:]
    }

    /// Nil if the login may be attempted.
    func failure(of login: Login) -> RootKeyFailure? {
        let time = now().seconds
        // A clock that is set back must not prolong the pause.
        refused = refused.filter { $0.value.time <= time && time < $0.value.until }
        return refused[login.digest].map { RootKeyFailure($0.text) }
    }

    /// Records a refusal, and returns it with advice.
    func note(_ failure: RootKeyFailure, of login: Login, status: Int) -> RootKeyFailure {
        // Vault resets its count after 15 minutes without a failure; an hour leaves such a gap between three members.
        // Status 403 is for a role that is locked already, and does not count.
        let (seconds, pause): (Int64, String) = status == 403 ? (60, "a minute") : (3_600, "an hour")
        let text = "\(failure) (the next login is in \(pause), or when \(login.file) changes)"
        let time = now().seconds
        refused[login.digest] = Refusal(text: text, time: time, until: time + seconds)
        // On a full disk, only this process remembers the refusal.
        if let path, let data = try? JSONEncoder().encode(refused) {
            try? DurableFile.write(String(decoding: data, as: UTF8.self), to: path)
        }
        return RootKeyFailure(text)
    }
}
