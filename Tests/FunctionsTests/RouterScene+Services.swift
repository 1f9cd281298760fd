import Functions
import Router

@testable import RouterTestSupport

extension RouterScene {
    /// A scene with functions.
    convenience init(settings: RouterSettings = RouterSettings()) {
        self.init(settings: settings) { $0.installFunctions() }
    }
}
