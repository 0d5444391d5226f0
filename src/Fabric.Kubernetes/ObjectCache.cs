using System.Collections.Immutable;
using Fabric.Actors;

namespace Fabric.Kubernetes;

/// <summary>The projections of one kind's objects that an informer keeps. Use it from one event loop only.</summary>
public abstract class ObjectCache<TCached>(string kind)
{
    /// <summary>
    /// Called with the cached value of each added or updated object, and with the default value for a deleted one. A relist may report all objects again.
    /// </summary>
    public Action<ObjectKey, TCached?>? OnChanged { get; init; }

    /// <summary>Raised with the kind and key of the object that a watch event has changed, before <see cref="OnChanged"/> and <see cref="Changed"/>.</summary>
    internal event Action<string, ObjectKey>? ObjectChanged;

    /// <summary>Raised after each change of <see cref="Objects"/>, <see cref="HasSynced"/> or <see cref="Fault"/>.</summary>
    public ChangeSignal Changed { get; } = new();

    /// <summary>Whether all objects have been read once.</summary>
    public bool HasSynced { get; private protected set; }

    /// <summary>The objects as last read.</summary>
    public ImmutableSortedDictionary<ObjectKey, TCached> Objects { get; private protected set; } = ImmutableSortedDictionary<ObjectKey, TCached>.Empty;

    /// <summary>The current list or watch error, or null.</summary>
    public KubernetesException? Fault { get; private protected set; }

    // SetItem returns the same dictionary if it has an equal value.
    private protected void Set(ObjectKey key, TCached value) => Update(Objects.SetItem(key, value), key, value);

    private protected void Remove(ObjectKey key) => Update(Objects.Remove(key), key, default);

    private void Update(ImmutableSortedDictionary<ObjectKey, TCached> objects, ObjectKey key, TCached? value)
    {
        var hasChanged = !ReferenceEquals(objects, Objects);
        Objects = objects;
        if (hasChanged)
            ObjectChanged?.Invoke(kind, key);
        OnChanged?.Invoke(key, value);
        if (hasChanged)
            Changed.Raise();
    }
}
