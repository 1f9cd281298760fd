/// Why a command cannot change or show a setting.
package struct SettingsRefusal: Error, Equatable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}
