using Fabric.Kubernetes;

namespace Fabric.IpPools.Agent;

/// <summary>The finalizer that keeps a PodIPPool or a PodIPClaim while its addresses are in use.</summary>
internal static class ProtectionFinalizer
{
    public const string Name = "fabric.cni.dev/ip-protection";

    public static bool IsSetOn(IApiObject o) => o.Metadata.Finalizers?.Contains(Name) == true;

    /// <summary>Adds the finalizer, or removes it from an object that is being deleted.</summary>
    public static void Update<T>(ObjectWriter writer, ResourceKind<T> kind, T o, bool isSet)
        where T : class, IApiObject
    {
        if (IsSetOn(o) != isSet)
            writer.Set(ObjectWrite.Finalizer(kind, o, Name, isSet));
    }
}
