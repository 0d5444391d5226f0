using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The Helm that scripts/install-helm.sh provides.</summary>
internal static class HelmTool
{
    public static string Folder { get; } = LabCommand.Run(Path.Combine(LabCheckout.Root, "scripts", "install-helm.sh")).Trim();

    public static string Helm3Folder => LabCommand.Run(Path.Combine(LabCheckout.Root, "scripts", "install-helm.sh"), "3").Trim();

    public static string? Missing => Folder.Length == 0 ? "micromamba is missing, so Helm can't be installed" : null;

    public static string Chart { get; } = Path.Combine(LabCheckout.Root, "charts", "fabric");

    /// <param name="values">The content of a values file.</param>
    public static string Run(string values, params string[] arguments)
    {
        Skip.If(Missing is not null, Missing);
        return LabCommand.Run(Path.Combine(Folder, "helm"), [.. arguments, "--values", "-"], environment: null, standardInput: values);
    }
}
