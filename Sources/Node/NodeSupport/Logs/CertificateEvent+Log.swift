import Logging
import TLS

extension CertificateEvent {
    package func write(to log: Logger) {
        let level: Logger.Level =
            switch severity {
            case .info: .notice
            case .warning: .warning
            case .error: .error
            }
        log.log(level: level, "certificates", metadata: ["what": "\(self)"])
    }
}
