namespace Fabric.Entities;

/// <summary>The values of a bridge's <c>datapath_type</c>.</summary>
public static class DatapathTypes
{
    /// <summary>Whether the type is the kernel datapath. An empty type is that too.</summary>
    public static bool IsKernel(string type) => type is "system" or "";
}
