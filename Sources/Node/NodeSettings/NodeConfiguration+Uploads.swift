import SansIO
import Transport

extension NodeConfiguration {
    /// The limits of the API listeners, which alone take the code of functions.
    package var apiLimits: HTTPServerConfiguration {
        var limits = http
        limits.uploadRoutes = UploadRoute.functionCode
        return limits
    }
}
