import Logging

extension TrustLog {
    package init(_ logger: Logger) {
        self.init { level, message, fields in
            let severity: Logger.Level =
                switch level {
                case .info: .info
                case .notice: .notice
                case .warning: .warning
                case .error: .error
                }
            logger.log(level: severity, "\(message)", metadata: fields.mapValues(Logger.MetadataValue.string))
        }
    }
}
