import Foundation
import SansIO

extension Timestamp {
    package static var system: Timestamp { Timestamp(milliseconds: Int64(Date().timeIntervalSince1970 * 1_000)) }
}
