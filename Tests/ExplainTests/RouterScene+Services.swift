import Explain
import Functions
import Router

@testable import RouterTestSupport

extension RouterScene {
    /// A scene with explanations, and functions as targets.
    convenience init(settings: RouterSettings = RouterSettings()) {
        self.init(settings: settings) {
            $0.installExplain()
            $0.installFunctions()
        }
    }
}
