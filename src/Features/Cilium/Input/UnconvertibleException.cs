namespace Fabric.Cilium;

/// <summary>Thrown when a field is invalid, or can't be converted without allowing more. The object, or the part that was being read, is left out.</summary>
internal sealed class UnconvertibleException(string? path, string reason, string? remedy) : Exception(reason)
{
    public string? Field => path;

    public string? Remedy => remedy;
}
