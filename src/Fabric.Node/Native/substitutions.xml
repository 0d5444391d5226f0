<!-- KubernetesClient's JSON metadata for all API types would be a fifth of the agent, which has its own types. Without it, the client uses reflection. -->
<linker>
  <assembly fullname="KubernetesClient">
    <type fullname="k8s.SourceGenerationContext">
      <method signature="System.Void .cctor()" body="stub" />
    </type>
  </assembly>
</linker>
