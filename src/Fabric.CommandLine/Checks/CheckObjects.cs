namespace Fabric.CommandLine.Checks;

/// <summary>Recognizes the temporary objects of <c>fabric check</c>.</summary>
public static class CheckObjects
{
    /// <summary>The prefix of the objects' names.</summary>
    public const string Prefix = "fabric-check-";

    /// <param name="pod"><c>namespace/name</c></param>
    public static bool IsTestPod(string pod) => pod.Contains($"/{Prefix}", StringComparison.Ordinal);
}
