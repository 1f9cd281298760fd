import Archiving
import Router

@testable import RouterTestSupport

extension RouterScene {
    /// A scene with archives and replays.
    convenience init(settings: RouterSettings = RouterSettings()) {
        self.init(settings: settings) { $0.installArchiving() }
    }
}
