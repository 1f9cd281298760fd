import Foundation

/// The AppRole logins that Vault has refused. They are not repeated, because five failures lock the role for everybody who uses it.
final class RefusedLogins {
    struct Login: Hashable {
        private let fields: [String]
        fileprivate let file: String
        /// An operator asks for another attempt by touching the file.
        private let modified: [Int]

        init(_ fields: [String], file: String) {
            var facts = stat()
            (self.fields, self.file) = (fields, file)
            modified = stat(file, &facts) == 0 ? [facts.st_mtim.tv_sec, facts.st_mtim.tv_nsec] : []
        }
    }

    var now: () -> ContinuousClock.Instant = { .now }
    private var refused: [Login: (failure: RootKeyFailure, until: ContinuousClock.Instant)] = [:]

    /// Nil if the login may be attempted.
    func failure(of login: Login) -> RootKeyFailure? {
        let time = now()
        refused = refused.filter { $0.value.until > time }
        return refused[login]?.failure
    }

    /// Records a refusal, and returns it with advice.
    func note(_ failure: RootKeyFailure, of login: Login, status: Int) -> RootKeyFailure {
        // Vault resets its count after 15 minutes without a failure; an hour leaves such a gap between three members.
        // Status 403 is for a role that is locked already, and does not count.
        let (seconds, pause) = status == 403 ? (60, "a minute") : (3_600, "an hour")
        let advised = RootKeyFailure("\(failure) (the next login is in \(pause), or when \(login.file) changes)")
        refused[login] = (advised, now() + .seconds(seconds))
        return advised
    }
}
