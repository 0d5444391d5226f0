namespace Fabric.Cilium;

/// <summary>Flux's <c>${NAME}</c> variables. Those whose value is known are replaced when a file is read; the others stay in the objects.</summary>
internal static class FluxVariables
{
    public static bool AreIn(string? text) => text?.Contains("${", StringComparison.Ordinal) == true;
}
