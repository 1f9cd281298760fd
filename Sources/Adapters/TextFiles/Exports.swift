// The interface of this module uses types of this one, such as `InputFile.Limit`, so an import includes it.
@_exported import InputFiles
