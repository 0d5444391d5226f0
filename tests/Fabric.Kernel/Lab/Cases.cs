namespace Fabric.Kernel;

/// <summary>The cases that most tests run for.</summary>
public static class Cases
{
    /// <summary>Whether it is IPv6.</summary>
    public static TheoryData<bool> Families => [false, true];

    public static TheoryData<ServiceProxy, bool> ProxiesAndFamilies => new()
    {
        { ServiceProxy.Fabric, false }, { ServiceProxy.Fabric, true }, { ServiceProxy.KubeProxy, false }, { ServiceProxy.KubeProxy, true },
    };
}
