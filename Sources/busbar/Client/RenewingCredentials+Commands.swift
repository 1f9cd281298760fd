import ClientCredentials
import NodeSettings
import SansIO

extension RenewingCredentials {
    /// The credentials of a command, which reaches STS with its own authority and proxy.
    convenience init(_ settings: AWSSettings) {
        self.init(settings, now: { .system }, warn: { StandardStreams.say("warning: \($0)") }) {
            let proxy = settings.proxy.forConfiguredServers
            return try SecureRequest.send($0, authority: settings.authority, proxy: proxy, timeout: .seconds(15))
        }
    }
}
